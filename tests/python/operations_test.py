"""Cluster operations against a real replica. The test acts as the owner of the nodes."""
from blixard import errors, v1
from cluster import LARGE, SMALL, ClusterTest, eventually


class OperationsTest(ClusterTest):
    def setUp(self):
        self.start(1)
        for node, vm in (("n1", "a"), ("n2", "b")):
            self.client.register_node(name=node, capacity=LARGE)
            self.client.create_vm(name=vm, resources=SMALL, node=node)

    def confirm_next_step(self, **fields):
        step = eventually(lambda: next((step for step in self.client.list_steps() if not step.queued), None))
        self.client.confirm_step(tenant=step.tenant, name=step.vm, generation=step.generation, **fields)

    def test_dry_run_changes_nothing(self):
        planned = self.client.drain_node(name="n1", dry_run=True)
        self.client.wait(planned.operation)
        self.assertEqual([(step.vm, step.target) for step in planned.steps], [("a", "n2")])
        self.assertFalse(self.client.get_node(name="n1").traits.cordoned)

    def test_drain_ends_once_its_step_is_confirmed(self):
        drain = self.client.drain_node(name="n1").operation
        self.assertRaises(errors.DeadlineExceededError, self.client.wait, drain, timeout=0.1)
        self.assertEqual([operation.id for operation in self.client.list_operations()], [drain.id])
        self.confirm_next_step()
        self.client.with_options(tenant="unrelated").wait(drain, timeout=60)
        self.assertEqual(self.client.get_vm(name="a").node_name, "n2")

    def test_failed_migration_raises(self):
        migration = self.client.migrate_vm(name="a").operation
        self.confirm_next_step(failed=True)
        with self.assertRaises(errors.OperationFailedError) as raised:
            self.client.wait(migration, timeout=60)
        self.assertEqual(raised.exception.operation.state, v1.Operation.FAILED)

    def test_vm_that_does_not_fit_is_rejected_or_queued(self):
        vms = [{"name": "big", "resources": LARGE}]
        self.assertRaises(errors.UnschedulableError, self.client.submit_vms, vms=vms)
        pending = self.client.submit_vms(vms=vms, wait=True).operation
        self.assertEqual([vm.name for vm in self.client.list_pending_vms()], ["big"])
        self.client.cancel_operation(id=pending.id)
        self.assertRaisesRegex(errors.OperationFailedError, "CANCELLED", self.client.wait, pending, timeout=60)

    def test_rebalancing_plan_is_applied(self):
        self.assertEqual(self.client.check_capacity().absorbed, 2)
        rebalance = self.client.apply_plan(plan=self.client.plan_rebalance(max_moves=5).plan).operation
        self.confirm_next_step()
        self.client.wait(rebalance, timeout=60)
        self.assertCountEqual([node.vms for node in self.client.list_nodes()], [0, 2])

    def test_settings_and_policies_are_read_back(self):
        self.client.update_settings(settings={"max_pending": 7})
        self.assertEqual(self.client.get_settings().settings.max_pending, 7)
        self.client.create_group(name="g", rules=[{"kind": "APART"}])
        budget = v1.DisruptionBudget(group="g", max_unavailable=1)
        self.client.set_disruption_budget(budget=budget)
        (listed,) = self.client.list_disruption_budgets()
        budget.version = listed.version
        self.assertEqual(listed, budget)
        self.client.with_options(tenant="shop").set_tenant_limits(limits={"max_priority": 3})
        self.assertEqual([(one.tenant, one.max_priority) for one in self.client.list_tenant_limits()], [("shop", 3)])
