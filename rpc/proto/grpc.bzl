"""The released path of //tools/cc:proto.bzl."""

load("//tools/cc:proto.bzl", _cc_grpc_library = "cc_grpc_library", _cc_message_library = "cc_message_library")

cc_grpc_library = _cc_grpc_library
cc_message_library = _cc_message_library
