"""The dashboard's files and queries, against real replicas."""
import itertools
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

from cluster import TINY, TOKENS, eventually
from dashboard_cluster import MARKUP, DashboardTest


def names(items):
    return [item.get("name", "") for item in items]


class QueriesTest(DashboardTest):
    def pages(self, query, **parameters):
        response = {"nextPage": ""}
        while "nextPage" in response:
            response = self.query(query, page=response["nextPage"], **parameters)
            yield response

    def test_pools_are_listed_with_their_use(self) -> None:
        self.start(1)
        self.add_node("a", "z", "r")
        self.client.set_pool(name="ceph", capacity=500, default_storage=True)
        self.client.create_vm(name="v", resources={**TINY, "disk_gib": 20})
        [pool] = self.query("pools")["pools"]
        self.assertEqual((pool["name"], pool["used"], pool["allocatable"]), ("ceph", "20", "500"))
        self.assertNotIn("pools", self.query("pools", page="ceph"))

    def test_tables_filter_and_sort(self):
        self.start(1)
        self.fill()
        self.assertEqual(names(self.query("nodes", sort="-vms")["nodes"]), ["cpu-1", "gpu-1", "cpu-2"])
        self.assertEqual(names(self.query("nodes", label="zone=east,rack!=r2")["nodes"]), ["gpu-1"])
        self.assertEqual(names(self.query("nodes", state="cordoned")["nodes"]), ["cpu-1"])
        self.assertEqual(names(self.query("vms", sort="-memory")["vms"])[0], "Trainer")
        self.assertEqual(names(self.query("vms", label="!note", sort="-name")["vms"]), ["web-2", "web-1"])
        self.assertEqual(names(self.query("pending", q="HUG")["vms"]), ["huge"])
        for query in ("nodes?label=zone+in+(", "vms?sort=colour"):
            self.assertEqual(self.fetch(f"/dashboard/api/{query}")[0], 400, query)

    def test_sorted_pages_have_every_node_once(self):
        self.start(1)
        expected = [f"n{i:03}" for i in range(450)]
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda name: self.add_node(name, "z", "r"), reversed(expected)))
        self.assertEqual([name for page in self.pages("nodes", sort="name") for name in names(page["nodes"])], expected)

    def test_heat_map_groups_by_any_label(self):
        self.start(1)
        for name, cluster in (("a", "core"), ("b", "edge")):
            self.client.register_node(name=name, capacity=TINY, traits={
                "labels": {"datacenter": "east", "cluster": cluster, "vendor": "acme"}})
        self.assertEqual(self.query("map")["heatMap"]["innerLabel"], "cluster")
        self.assertEqual(len(self.query("map")["heatMap"]["sections"]), 2)
        self.assertEqual(len(self.query("map", by="vendor")["heatMap"]["sections"]), 1)

    def test_files_are_served_under_a_strict_policy(self):
        self.start(1)
        for path, kind in (("/", "text/html"), ("/dashboard/app.js", "text/javascript"),
                           ("/dashboard/style.css", "text/css"), ("/dashboard/api/memory", "application/json")):
            status, headers, _ = self.fetch(path)
            self.assertEqual((status, headers.get_content_type()), (200, kind))
            self.assertIn("default-src 'none'", headers["Content-Security-Policy"])
            self.assertNotIn("unsafe", headers["Content-Security-Policy"])
            self.assertEqual(headers["X-Content-Type-Options"], "nosniff")

    def test_dev_prints_the_url_but_adds_no_address_to_plain_json(self):
        def start(*flags):
            dev = self.enterContext(subprocess.Popen([os.environ["BLIXARDD"], "dev", "--replicas=1", *flags],
                                                     stdout=subprocess.PIPE, text=True))
            self.addCleanup(dev.terminate)
            return dev.stdout
        for flags in ((), ("--output=json", "--http")):
            address = next(found[1] for line in start(*flags) if (found := re.search(r"dashboard.*://(.*)/", line)))
            self.addresses, self.http = [address], {address: address}
            self.assertIn("<title>Blixard</title>", self.fetch("/")[2])
        self.assertEqual(start("--output=json").readline().count("127.0.0.1:"), 1)

    def test_queries_show_the_cluster(self):
        self.start(1)
        self.fill()
        overview = self.query("overview")["overview"]
        self.assertEqual((overview["vms"], overview["pendingVms"], overview["operations"]), ("3", "1", "1"))
        self.assertEqual(overview["usage"]["gpu"], {"used": 1000, "allocatable": 2000})
        self.assertEqual((overview["usage"]["nodes"], overview["usage"]["cordoned"]), (3, 1))

        sections = self.query("map")["heatMap"]["sections"]
        self.assertEqual([(each["zone"], each["rack"], names(each["tiles"])) for each in sections],
                         [(MARKUP, MARKUP, ["cpu-2"]), ("east", "r1", ["gpu-1"]), ("east", "r2", ["cpu-1"])])
        self.assertEqual(self.query("map", zone=MARKUP)["heatMap"]["sections"][0]["zone"], MARKUP)

        node = self.query("node", name="gpu-1")
        self.assertEqual([gpu.get("usedMilli", 0) for gpu in node["nodes"][0]["gpus"]], [1000, 0, 0])
        self.assertEqual(names(node["vms"]), ["Trainer"])
        self.assertEqual(self.query("vm", tenant="shop", name="Trainer")["vms"][0]["labels"], {"note": MARKUP})
        self.assertEqual(self.query("vm", name="huge")["vms"][0]["status"]["observed"], "VM_STATE_PENDING")
        self.assertEqual(names(self.query("nodes", q="CPU")["nodes"]), ["cpu-1", "cpu-2"])
        self.assertEqual(names(self.query("vms", q="train")["vms"]), ["Trainer"])
        self.assertNotIn("vms", self.query("vms", tenant="default"))

        self.assertIn("vCPU", eventually(lambda: self.query("pending")["vms"][0]["status"].get("message")))
        migration = eventually(lambda: self.query("migrations").get("migrations"))[0]
        self.assertEqual(migration["source"], "cpu-1")
        drain = self.query("operations")["operations"][0]
        self.assertEqual((drain["kind"], drain["total"]), ("DRAIN", 2))
        shop = next(tenant for tenant in self.query("tenants")["tenants"] if tenant["name"] == "shop")
        self.assertEqual((shop["used"]["vcpuMilli"], shop["quota"]["vcpuMilli"]), ("34000", "100000"))

        memory = self.query("memory")["memory"]
        self.assertTrue(any("hits" in pool for pool in memory["pools"]))
        hit = names(cache for cache in memory["caches"] if "hits" in cache)
        self.assertLessEqual({"scheduler_names", "vm_specs"}, set(hit))

    def test_large_listings_are_aggregated_and_paged(self):
        self.start(1)
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda i: self.add_node(f"n{i}", "z", f"r{max(i, 649)}"), range(1300)))
            list(pool.map(lambda i: self.client.set_quota(tenant=f"t{i}", quota={"vms": 1}), range(60)))
            list(pool.map(lambda i: self.client.submit_vms(
                vms=[{"name": f"p{i}", "resources": {**TINY, "vcpu_milli": 99_000}}], wait=True), range(60)))
        self.client.place_vms(vms=[{"name": f"v{i}", "resources": TINY, "node": "n0"} for i in range(300)])

        def tiles(**parameters):
            return [page["heatMap"]["sections"][0]["tiles"] for page in self.pages("map", **parameters)]
        racks = tiles()
        self.assertEqual([len(page) for page in racks], [600, 51])
        self.assertEqual(sum(tile["usage"]["nodes"] for tile in itertools.chain(*racks)), 1300)
        self.assertEqual([(zone["name"], zone["usage"]["nodes"]) for zone in self.query("map")["heatMap"]["zones"]],
                         [("z", 1300)])
        nodes = tiles(zone="z", rack="r649")
        self.assertEqual([len(page) for page in nodes], [600, 50])
        self.assertCountEqual(names(itertools.chain(*nodes)), [f"n{i}" for i in range(650)])

        for query, parameters, field, count in (("nodes", {"q": "n12"}, "nodes", 111), ("vms", {}, "vms", 300),
                                                ("node", {"name": "n0"}, "vms", 300), ("pending", {}, "vms", 60),
                                                ("tenants", {}, "tenants", 61)):
            pages = [names(page[field]) for page in self.pages(query, **parameters)]
            self.assertEqual(len(pages[0]), 50, query)
            self.assertEqual((sum(map(len, pages)), len(set(itertools.chain(*pages)))), (count, count), query)

    def test_bad_requests_are_explained(self):
        self.start(1)
        self.add_node("n", "z", "r")
        for path, status, text in (("nodes?page=-1", 400, "not a number"), ("map?page=x", 400, "not a number"),
                                   ("nodes?q=%4", 400, "escape"), ("nodes?q=%+1", 400, "escape"),
                                   ("vms?q=a&q=b", 400, "repeated"), ("vm?name=" + "x" * 500, 400, "name"),
                                   ("vm?name=x", 404, 'VM "x" not found'), ("node?name=%1B%FF", 404, r"\x1b\xff"),
                                   ("node?name=" + "x" * 500, 404, "not found"), ("other", 404, "unknown query")):
            got = self.fetch(f"/dashboard/api/{path}")
            self.assertEqual(got[0], status, path)
            self.assertIn(text.lower(), got[2].lower())
        for query in ("map", "nodes", "vms", "pending", "operations", "migrations"):
            for page in (2**32, 2**64 - 2, 2**64 - 1):
                self.assertNotIn("nextPage", self.query(query, page=page))

    def test_loopback_port_rejects_dns_rebinding(self):
        self.start(1)
        for host, status in (("localhost:80", 200), ("[::1]:9100", 200), ("127.0.0.1", 200), ("evil.example", 421),
                             ("127.0.0.1.evil.example:80", 421)):
            self.assertEqual(self.fetch("/dashboard/api/overview", Host=host)[0], status, host)
        self.assertEqual(self.fetch("/metrics", Host="monitor.example")[0], 200)

    def test_queries_need_the_role_viewer(self):
        self.start_with_tls()
        self.assertEqual(self.fetch("/")[0], 200)
        for query in ("overview", "map", "vms?tenant=shop", "memory", "other"):
            path = f"/dashboard/api/{query}"
            self.assertEqual(self.fetch(path)[0], 401)
            for token, status in ((TOKENS["tenant:shop"], 403), ("unknown", 401)):
                self.assertEqual(self.fetch(path, Authorization=f"Bearer {token}")[0], status)
        self.assertEqual(self.fetch("/dashboard/api/map", Authorization=f"Bearer {TOKENS['viewer']}")[0], 200)
        self.context.load_cert_chain(self.files / "client.pem", self.files / "client.key")
        self.assertEqual(self.fetch("/dashboard/api/map")[0], 200)

    def test_follower_reports_rate_lag_and_lost_quorum(self):
        self.start(3)
        leader = self.leader()
        follower, other = (address for address in self.addresses if address != leader)
        self.add_node("n", "z", "r")
        numbers = itertools.count()

        def overview():
            return self.query("overview", follower)["overview"]

        def has_rate_and_latency():
            self.client.create_vm(name=f"v{next(numbers)}", resources=TINY)
            return any(s.get("placementsPerSecond") and s.get("writeLatencyUs") for s in overview().get("samples", []))
        eventually(has_rate_and_latency)
        self.assertNotIn("stale", self.query("tenants", follower))

        self.kill(other)
        self.client.create_vm(name="missed", resources=TINY)
        eventually(lambda: any(replica["role"] == "unreachable" and int(replica.get("lagEntries", 0)) > 0
                               for replica in overview()["replicas"]))
        self.assertIn("unreachable", overview()["problems"][0])
        self.kill(leader)
        self.assertIn("leader", eventually(lambda: self.query("tenants", follower).get("stale")))
