// The text forms of manifests and of their objects.
#ifndef BLIXARD_RPC_CLI_MANIFEST_MANIFEST_WRITER_H_
#define BLIXARD_RPC_CLI_MANIFEST_MANIFEST_WRITER_H_

#include <google/protobuf/message.h>

#include <map>
#include <string>

#include "rpc/cli/manifest/manifest.pb.h"

namespace blixard::rpc::manifest {

// This setting is a number, which people read and write as in a MAC address.
bool IsMacPrefix(const google::protobuf::FieldDescriptor& field);

// ManifestReader and every other YAML reader read the same values back.
std::string ToYaml(const Manifest& manifest);

// The values that are set, by their path, e.g. {"labels.zone", "north"}.
using Attributes = std::map<std::string, std::string>;
Attributes ListAttributes(const google::protobuf::Message& object);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_MANIFEST_WRITER_H_
