// The output messages of the command-line programs.
#include "rpc/proto/output.pb.h"
