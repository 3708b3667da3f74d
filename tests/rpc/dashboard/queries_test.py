"""The dashboard's files and queries, against real replicas."""
import itertools
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import TINY, TOKENS, eventually
from dashboard_cluster import MARKUP, DashboardTest


def names(items):
    return [item.get("object", item).get("name", "") for item in items]


class QueriesTest(DashboardTest):
    def pages(self, query, link="nextPage", page="", **parameters):
        response = {link: page}
        while link in response:
            response = self.query(query, page=response[link], **parameters)
            yield response

    def test_pools_are_listed_with_their_use(self) -> None:
        self.start(1)
        self.add_node("a", "z", "r")
        self.client.set_pool(name="ceph", capacity=500, default_storage=True)
        self.client.create_vm(name="v", resources={**TINY, "disk_gib": 20})
        [pool] = [row["object"] for row in self.query("pools")["pools"]]
        self.assertEqual((pool["name"], pool["used"], pool["allocatable"]), ("ceph", "20", "500"))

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

    def test_writes_between_pages_skip_and_repeat_no_row(self) -> None:
        self.start(1)
        self.add_node("n", "z", "r")
        stable = [f"m{i:03}" for i in range(170)]
        self.client.place_vms(vms=[{"name": name, "resources": TINY} for name in reversed(stable)])
        numbers = itertools.count()

        def walk(sort: str, link: str, page: str) -> list[dict[str, Any]]:
            """Adds rows all over the order after each page, and deletes those that the page has shown."""
            pages = []
            for response in self.pages("vms", link, page, sort=sort):
                pages.append(response)
                self.client.place_vms(vms=[{"name": f"{prefix}-{next(numbers)}", "resources": TINY}
                                           for prefix in ("a", "m020", "m090", "m150", "z")])
                for name in set(names(response["vms"])) - set(stable):
                    self.client.delete_vm(name=name)
            return pages
        for sort, expected in (("name", stable), ("-name", stable[::-1]), ("cpu", stable[::-1]), ("", stable[::-1])):
            forward = walk(sort, "nextPage", "")
            backward = walk(sort, "previousPage", forward[-1]["previousPage"])
            for pages in (forward, [*reversed(backward), forward[-1]]):
                self.assertEqual([name for page in pages for name in names(page["vms"]) if name in stable], expected)

    def test_page_whose_rows_are_gone_has_a_way_back(self) -> None:
        self.start(1)
        self.add_node("n", "z", "r")
        self.client.place_vms(vms=[{"name": f"v{i:02}", "resources": TINY} for i in range(51)])
        second = self.query("vms", sort="name")["nextPage"]
        self.client.delete_vm(name="v50")
        empty = self.query("vms", sort="name", page=second)
        self.assertNotIn("vms", empty)
        self.assertEqual(len(self.query("vms", sort="name", page=empty["previousPage"])["vms"]), 50)

    def test_sorted_list_goes_to_its_end(self) -> None:
        self.start(1)
        self.add_node("n", "z", "r")
        expected = [f"v{i:05}" for i in range(10_100)]
        for first in range(0, len(expected), 1000):
            self.client.place_vms(vms=[{"name": name, "resources": TINY} for name in expected[first:first + 1000]])
        pages = list(self.pages("vms", sort="name"))
        self.assertEqual([name for page in pages for name in names(page["vms"])], expected)
        self.assertEqual((pages[-1]["rowsBefore"], pages[-1]["totalRows"]), ("10050", "10100"))

    def test_racks_and_their_nodes_are_in_natural_order(self) -> None:
        self.start(1)
        for name, rack in (("a", "r10"), ("n10", "r2"), ("n9", "r2"), ("b", "r1")):
            self.add_node(name, "z", rack)
        self.assertEqual([(each["rack"], names(each["tiles"])) for each in self.query("map")["heatMap"]["sections"]],
                         [("r1", ["b"]), ("r2", ["n9", "n10"]), ("r10", ["a"])])

    def test_former_leader_does_not_lag_by_the_whole_log(self) -> None:
        self.start(3)
        for i in range(40):
            self.add_node(f"n{i}", "z", "r")
        former = self.leader()
        self.kill(former)
        survivor = next(address for address in self.addresses if address != former)

        def find_replicas() -> dict[str, Any] | None:
            replicas = {each["role"]: each for each in self.query("overview", survivor)["overview"].get("replicas", [])}
            return replicas if replicas.keys() == {"leader", "follower", "unreachable"} else None
        self.assertLess(int(eventually(find_replicas)["unreachable"].get("lagEntries", 0)), 40)
        eventually(lambda: (find_replicas() or {}).get("follower", {}).get("lagEntries") == "0")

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
        self.assertEqual([gpu.get("usedMilli", 0) for gpu in node["nodes"][0]["object"]["gpus"]], [1000, 0, 0])
        self.assertEqual(names(node["vms"]), ["Trainer"])
        self.assertIn({"name": "labels", "values": [f"note={MARKUP}"]},
                      self.query("vm", tenant="shop", name="Trainer")["fields"])
        self.assertEqual(self.query("vm", name="huge")["vms"][0]["state"], "pending")
        self.assertEqual(names(self.query("nodes", q="CPU")["nodes"]), ["cpu-1", "cpu-2"])
        self.assertEqual(names(self.query("vms", q="train")["vms"]), ["Trainer"])
        self.assertEqual([vm["name"] for vm in self.query("vms", q="shop/WEB")["vms"]], ["shop/web-1", "shop/web-2"])
        self.assertNotIn("vms", self.query("vms", q="default/"))
        self.assertNotIn("vms", self.query("pending", q="shop/"))

        self.assertIn("vCPU", eventually(lambda: self.query("pending")["vms"][0]["object"]["status"].get("message")))
        step = eventually(lambda: self.query("steps").get("steps"))[0]
        self.assertIn("migrate shop/web-1 from cpu-1 to ", step["text"])
        drain = self.query("operations")["operations"][0]["object"]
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
            list(pool.map(lambda i: self.client.set_pool(name=f"p{i}", capacity=1), range(60)))
            list(pool.map(lambda i: self.client.create_group(name=f"g{i}", rules=[{"kind": "APART"}]), range(60)))
        self.client.place_vms(vms=[{"name": f"v{i}", "resources": TINY, "node": "n0"} for i in range(300)])

        def tiles(**parameters):
            return [page["heatMap"]["sections"][0]["tiles"] for page in self.pages("map", **parameters)]
        racks = tiles()
        self.assertEqual([len(page) for page in racks], [600, 51])
        self.assertEqual(names(itertools.chain(*racks)), [f"r{i}" for i in range(649, 1300)])
        self.assertEqual(sum(tile["usage"]["nodes"] for tile in itertools.chain(*racks)), 1300)
        self.assertEqual([(zone["name"], zone["usage"]["nodes"]) for zone in self.query("map")["heatMap"]["zones"]],
                         [("z", 1300)])
        nodes = tiles(zone="z", rack="r649")
        self.assertEqual([len(page) for page in nodes], [600, 50])
        self.assertCountEqual(names(itertools.chain(*nodes)), [f"n{i}" for i in range(650)])

        for query, parameters, field, count in (("nodes", {"q": "n12"}, "nodes", 111), ("vms", {}, "vms", 300),
                                                ("node", {"name": "n0"}, "vms", 300), ("pending", {}, "vms", 60),
                                                ("tenants", {}, "tenants", 61), ("groups", {}, "groups", 60),
                                                ("pools", {}, "pools", 60)):
            responses = list(self.pages(query, **parameters))
            pages = [names(page[field]) for page in responses]
            self.assertEqual(responses[0]["totalRows"], str(count), query)
            self.assertEqual(names(self.query(query, page=responses[1]["previousPage"], **parameters)[field]), pages[0])
            self.assertEqual(len(pages[0]), 50, query)
            self.assertEqual((sum(map(len, pages)), len(set(itertools.chain(*pages)))), (count, count), query)

    def test_bad_requests_are_explained(self):
        self.start(1)
        self.add_node("n", "z", "r")
        for path, status, text in (("nodes?page=50", 400, "no page"), ("map?page=after:x:1:", 400, "no page"),
                                   ("nodes?q=%4", 400, "escape"), ("nodes?q=%+1", 400, "escape"),
                                   ("vms?q=a&q=b", 400, "repeated"), ("vm?name=" + "x" * 500, 400, "name"),
                                   ("node?name=%1B%FF", 400, r"\x1b\xff"), ("vms?page=%1B%FF", 400, r"\x1b\xff"),
                                   ("node?name=" + "x" * 500, 400, "name"), ("other", 404, "unknown query")):
            got = self.fetch(f"/dashboard/api/{path}")
            self.assertEqual(got[0], status, path)
            self.assertIn(text.lower(), got[2].lower())
        for query in ("map", "nodes", "vms", "pending", "operations", "steps"):
            self.assertNotIn("nextPage", self.query(query, page=f"after:inf:{2**64 - 1}:"))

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
        self.assertIn("unreachable", overview()["problems"][0]["summary"])
        self.kill(leader)
        self.assertIn("leader", eventually(lambda: self.query("tenants", follower).get("stale")))
