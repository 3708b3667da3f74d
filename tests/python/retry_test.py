"""Request IDs, retries and error mapping, against a scripted server."""
import pickle
import re
import time
import unittest
from pathlib import Path
from unittest import mock

import blixard
from blixard import errors, v1
from fake_replica import Script, fail, fake_replica

DELETED = v1.DeleteVmResponse()
BUSY = fail("RESOURCE_EXHAUSTED", v1.ErrorInfo(reason="BUSY"))
BUSY_FOR_AN_HOUR = fail("RESOURCE_EXHAUSTED", v1.ErrorInfo(reason="BUSY"), v1.RetryInfo(retry_delay={"seconds": 3600}))


class RetryTest(unittest.TestCase):
    def setUp(self):
        # An attempt that expires on a busy machine would add a request that no script expects.
        self.enterContext(mock.patch("blixard._retry._FIRST_ATTEMPT_TIMEOUT_S", 30.0))

    def serve(self, **handlers):
        return self.enterContext(blixard.Client(self.enterContext(fake_replica(**handlers))))

    def error_after(self, *steps):
        with self.assertRaises(errors.RpcError) as raised:
            self.serve(DeleteVm=Script(*steps, DELETED)).delete_vm(name="a")
        return raised.exception

    def test_retries_keep_the_request_id_and_the_next_write_releases_it(self):
        script = Script(fail("UNAVAILABLE"), BUSY, fail("FAILED_PRECONDITION", v1.NotLeader()), DELETED)
        client = self.serve(DeleteVm=script)
        client.delete_vm(name="a")
        client.with_options(timeout=99.5).delete_vm(name="b")
        ids = [request.request_id for request in script.requests]
        self.assertEqual([(one.sequence, one.answered_through, one.repeat_seconds) for one in ids],
                         [(1, 0, 31)] * 4 + [(2, 1, 100)])
        self.assertEqual(len({one.client_id for one in ids}), 1)

    def test_write_in_flight_is_not_released_by_later_writes(self):
        def overtake(request, context):
            client.delete_vm(name="b")
            return client.delete_vm(name="c")
        script = Script(overtake, DELETED)
        client = self.serve(DeleteVm=script)
        client.delete_vm(name="a")
        client.delete_vm(name="d")
        self.assertEqual([request.request_id.answered_through for request in script.requests], [0, 0, 0, 3])

    def test_every_documented_reason_has_its_own_exception(self):
        reasons = re.findall(r"^\| `([A-Z_]+)` \| `([A-Z_]+)` \|", Path("docs/calling.md").read_text(), re.MULTILINE)
        self.assertGreaterEqual(len(reasons), 14)
        reasons.remove(("NOT_EXECUTED", "UNAVAILABLE"))  # retried until the timeout, as the next test shows
        for reason, code in reasons:
            with self.subTest(reason):
                error = self.error_after(
                    fail(code, v1.ErrorInfo(reason=reason), v1.RetryInfo(retry_delay={"seconds": 3600})))
                self.assertEqual((type(error).reason, error.code.name, error.outcome_unknown), (reason, code, False))
                self.assertIn(f"| `{type(error).__name__}` | `{reason}`", Path("docs/python.md").read_text())

    def test_write_that_was_not_executed_is_retried_and_its_outcome_is_known(self):
        refused = fail("UNAVAILABLE", v1.ErrorInfo(reason="NOT_EXECUTED"))
        for steps, expected, unknown in [
            ((refused,), errors.BusyError, False),
            ((fail("UNAVAILABLE"), refused), errors.DeadlineExceededError, True),
        ]:
            error = self.error_after(*steps, BUSY_FOR_AN_HOUR)
            self.assertEqual((type(error), error.outcome_unknown), (expected, unknown))

    def test_unknown_reason_is_kept_even_through_pickling(self):
        error = pickle.loads(pickle.dumps(self.error_after(fail("ABORTED", v1.ErrorInfo(reason="NEW")))))
        self.assertEqual((type(error), error.reason, error.code.name), (errors.RpcError, "NEW", "ABORTED"))

    def test_only_a_deduplicated_result_settles_a_lost_attempt(self):
        for last, expected, unknown in [
            (BUSY_FOR_AN_HOUR, errors.DeadlineExceededError, True),
            (fail("UNAUTHENTICATED"), errors.UnauthenticatedError, True),
            (fail("NOT_FOUND", v1.ErrorInfo(reason="NOT_FOUND")), errors.NotFoundError, False),
        ]:
            error = self.error_after(fail("UNAVAILABLE"), last)
            self.assertEqual((type(error), error.outcome_unknown), (expected, unknown))

    def test_stale_redirect_does_not_hide_other_endpoints(self):
        dead = self.enterContext(fake_replica(DeleteVm=fail("UNAVAILABLE")))
        stale = self.enterContext(fake_replica(DeleteVm=fail("FAILED_PRECONDITION", v1.NotLeader(leader_address=dead))))
        with fake_replica(DeleteVm=Script(DELETED)) as leader, blixard.Client([dead, stale, leader]) as client:
            self.assertEqual(client.delete_vm(name="a"), DELETED)

    def test_refusal_is_described_whatever_its_reason(self):
        results = [v1.NoFit(nodes=1, reasons=counted, filters=[{"name": "p", "nodes": 1, "reason": reason}])
                   for reason in (*v1.Reason.values(), 999) for counted in ([], [{"reason": reason, "nodes": 1}])]
        client = self.serve(CreateVm=Script(*(v1.CreateVmResponse(no_fit=each) for each in results)))
        for _ in results:
            self.assertRaisesRegex(errors.UnschedulableError, r'1 rejected for \w+ "p"', client.create_vm)

    def test_tenant_lookup_counts_against_the_timeout(self):
        def slow_lookup(request, context):
            time.sleep(1)  # gRPC reuses the header of an earlier timeout that is only slightly longer
            return v1.GetFeatureLevelResponse(caller_tenant="shop")

        def get(request, context):
            seen.append((request.tenant, context.time_remaining()))
            return v1.GetVmResponse()
        seen = []
        client = self.serve(GetFeatureLevel=slow_lookup, GetVm=get).with_options(timeout=19.9)
        client._connection._has_credentials = True  # the scripted server has no TLS
        client.get_vm(name="a")
        self.assertEqual(seen[0][0], "shop")
        self.assertLess(seen[0][1], 19.1)

    def test_unknown_method_means_an_old_replica(self):
        self.assertRaisesRegex(errors.LevelTooLowError, "too old", self.serve().drain_node, name="n1")

    def test_retry_after_an_outage_uses_a_new_connection(self):
        def fail_first_connection(request, context):
            peers.append(context.peer())
            return fail("UNAVAILABLE")(request, context) if len(peers) == 1 else DELETED
        peers = []
        self.serve(DeleteVm=fail_first_connection).delete_vm(name="a")
        self.assertNotEqual(*peers)

    def test_listing_skips_empty_pages_and_continues_after_an_error(self):
        script = Script(v1.ListVmsResponse(next_page_token=5, applied_index=7), fail("UNAUTHENTICATED"),
                        v1.ListVmsResponse(vms=[{"name": "a"}], applied_index=9))
        vms = self.serve(ListVms=script).list_vms()
        self.assertRaises(errors.UnauthenticatedError, next, vms)
        self.assertEqual(([vm.name for vm in vms], vms.applied_index), (["a"], 7))
        self.assertEqual([request.page_token for request in script.requests], [0, 5, 5])

    def test_closed_client_rejects_calls(self):
        client = self.serve()
        client.close()
        self.assertRaisesRegex(errors.BlixardError, "closed", client.get_status)
