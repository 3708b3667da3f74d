"""A cluster with HTTP ports, and what the dashboard's tests put into it."""
import json
import ssl
import urllib.error
import urllib.parse
import urllib.request

from cluster import LARGE, SMALL, ClusterTest

MARKUP = "<img src=x onerror=\"document.title='injected'\">&amp;</td>'\u202e\n+%41#?"


class DashboardTest(ClusterTest):
    scheme = "http"
    context = None

    def start_with_tls(self):
        super().start_with_tls()
        self.scheme, self.context = "https", ssl.create_default_context(cafile=self.ca)

    def url(self, path, replica=None):
        return f"{self.scheme}://{self.http[replica or self.addresses[0]]}{path}"

    def fetch(self, path, replica=None, **headers):
        """Returns the status, headers and text of the response."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=self.context))
        try:
            response = opener.open(urllib.request.Request(self.url(path, replica), headers=headers), timeout=30)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers, response.read().decode()

    def query(self, query, replica=None, **parameters):
        status, _, text = self.fetch(f"/dashboard/api/{query}?{urllib.parse.urlencode(parameters)}", replica)
        self.assertEqual(status, 200, text)
        return json.loads(text)

    def add_node(self, name, zone, rack, **traits):
        self.client.register_node(name=name, capacity=LARGE, traits={"labels": {"zone": zone, "rack": rack}, **traits})

    def fill(self):
        """Adds three nodes, three VMs of the tenant shop, one pending VM and a drain that awaits its owner."""
        cell = {key: amount // 2 for key, amount in LARGE.items()}
        self.add_node("gpu-1", "east", "r1", cells=[cell, cell], gpus=[{"model": "T4", "count": 3}], failed_gpus=[2])
        self.add_node("cpu-1", "east", "r2")
        self.add_node("cpu-2", MARKUP, MARKUP)
        self.client.set_quota(tenant="shop", quota={"vcpu_milli": 100_000})
        self.client.create_vm(name="Trainer", tenant="shop", resources=cell, node="gpu-1",
                              needs={"cells": 1, "gpus": {"count": 1}}, labels={"note": MARKUP})
        for name in ("web-1", "web-2"):
            self.client.create_vm(name=name, tenant="shop", resources=SMALL, node="cpu-1",
                                  needs={"required": [{"key": "zone", "op": "EXISTS"}]})
        self.client.submit_vms(vms=[{"name": "huge", "resources": {**LARGE, "vcpu_milli": 65_000}}], wait=True)
        self.client.drain_node(name="cpu-1")
