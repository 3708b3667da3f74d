"""Plans a tree of precompiled headers, so that a header which many files include is parsed only a few times.

Each layer of the tree extends its parent. A file uses a layer only if it includes every header of that layer and of the
layer's ancestors, so precompiling hides no missing #include.
"""
from collections import defaultdict
from dataclasses import dataclass
from functools import cache

# Rough costs, in units of the time to parse one ordinary header. They affect only the speed.
LAYER_COST = 30
EXPENSIVE_COST = 30
EXPENSIVE = ("absl/container/flat_hash_map.h", "absl/status/status.h", "glog/logging.h", "gtest/gtest.h",
             "gmock/gmock.h", "grpcpp/grpcpp.h", "CLI/CLI.hpp", "nlohmann/json.hpp", "string", ".pb.h")


@dataclass(eq=False)
class Layer:
    parent: "Layer | None"
    headers: set[str]  # in addition to those of the ancestors
    files: list[str]  # including those of the descendants


@cache
def cost_of(header: str) -> int:
    return EXPENSIVE_COST if header.endswith(EXPENSIVE) else 1


def saving_of(layer: Layer) -> int:
    return (len(layer.files) - 1) * sum(map(cost_of, layer.headers)) - LAYER_COST


def find_best_layer(headers_by_file: dict[str, set[str]], parent: Layer | None) -> Layer | None:
    """Each header proposes one layer: everything that all of its users include."""
    users = defaultdict(list)
    for name, headers in headers_by_file.items():
        for header in headers:
            users[header].append(name)
    candidates = (Layer(parent, set.intersection(*(headers_by_file[name] for name in files)), list(files))
                  for files in sorted({tuple(names) for names in users.values()}))
    best = max(candidates, key=saving_of, default=None)
    return best if best and saving_of(best) > 0 else None


def plan_layers(headers_by_file: dict[str, set[str]], parent: Layer | None = None) -> list[Layer]:
    """Greedily takes the layer that saves most, and refines it for its own files. Parents precede their children."""
    layers = []
    remaining = dict(headers_by_file)
    while layer := find_best_layer(remaining, parent):
        layers += [layer, *plan_layers({name: remaining.pop(name) - layer.headers for name in layer.files}, layer)]
    return layers
