#include "rpc/cli/connection_flags.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/contexts.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/vm_name.h"

namespace blixard::rpc {
namespace {

constexpr char kContext[] = "--context";
constexpr char kEndpoints[] = "--endpoints";
constexpr char kTlsCa[] = "--tls-ca";
constexpr char kTlsCert[] = "--tls-cert";
constexpr char kTlsKey[] = "--tls-key";
constexpr char kTokenFile[] = "--token-file";

bool AsksCluster(const CLI::App& app) {
  for (const char* const local : {"completion", "context", "help", "version", "wal"}) {
    if (app.got_subcommand(local)) return false;
  }
  if (app.got_subcommand("apply"))
    return !app.get_subcommand("apply")->get_option("--check")->as<bool>();
  return !app.got_subcommand("backup") || app.get_subcommand("backup")->got_subcommand("save");
}

// On the command line; count() is above 0 also for what the environment says.
bool IsTyped(const CLI::App& app, const char* flag) {
  const std::vector<CLI::Option*>& typed = app.parse_order();
  return std::find(typed.begin(), typed.end(), app.get_option(flag)) != typed.end();
}

// In ascending precedence.
enum class Origin : uint8_t { kContext, kEnvironment, kFlag };

// Where a connection setting comes from. --context disables the environment.
Origin OriginOf(const CLI::App& app, const char* flag) {
  if (IsTyped(app, flag)) return Origin::kFlag;
  const bool in_environment = !IsTyped(app, kContext) && app.get_option(flag)->count() > 0;
  return in_environment ? Origin::kEnvironment : Origin::kContext;
}

absl::StatusOr<v1::Context> ReadContext(const std::string& name) {
  const absl::StatusOr<v1::Contexts> contexts = ReadContexts(ContextsPath());
  if (!contexts.ok()) return contexts.status();
  const std::string& chosen = name.empty() ? contexts->in_use() : name;
  if (chosen.empty()) return v1::Context();
  return FindContext(*contexts, chosen);
}

enum class TenantSource : uint8_t { kContext, kCredentials };

// Null if the chosen command has no --tenant, or if it is already set. A group without the flag is
// shared, whatever the default tenant; but a tenant's credentials can list only its own view.
CLI::Option* FindUnsetTenant(CLI::App& app, TenantSource source) {
  if (app.got_subcommand("group")) {
    const CLI::App& group = *app.get_subcommand("group");
    const bool lists = group.got_subcommand("list") || group.got_subcommand("violations");
    if (source == TenantSource::kContext || !lists) return nullptr;
  }
  CLI::App* command = &app;
  while (!command->get_subcommands().empty()) command = command->get_subcommands().front();
  CLI::Option* const option = command->get_option_no_throw("--tenant");
  return option != nullptr && option->count() == 0 ? option : nullptr;
}

void SetTenant(CLI::App& app, const std::string& tenant, TenantSource source) {
  CLI::Option* const option = FindUnsetTenant(app, source);
  if (tenant.empty() || option == nullptr) return;
  option->add_result(tenant);
  option->run_callback();
}

// Credentials with the role tenant work for no other tenant, so theirs is the default. Only the
// cluster knows a token's role. The command itself reports all errors but an unreachable cluster,
// which would otherwise take the timeout twice.
void AddCallerTenant(CLI::App& app, CommandContext& context) {
  const bool has_credentials = !context.tls.token.empty() || !context.tls.certificate.empty();
  if (!has_credentials || !context.tenant.empty() ||
      (FindUnsetTenant(app, TenantSource::kCredentials) == nullptr &&
       !app.got_subcommand("tenant")))
    return;
  v1::GetFeatureLevelRequest request;
  request.set_consistency(v1::CONSISTENCY_STALE);
  const auto response = context.Ask(request);
  if (absl::IsUnavailable(response.status()) || absl::IsDeadlineExceeded(response.status())) {
    context.Fail(response.status());
    throw CLI::RuntimeError(context.exit_code);
  }
  if (response.ok()) context.tenant = response->caller_tenant();
  SetTenant(app, context.tenant, TenantSource::kCredentials);
}

// Endpoints that count more than a context mean another cluster, where its certificates and its
// tenant are of no use.
bool IsOverruled(const CLI::App& app, const CommandContext& context) {
  if (context.name.empty()) return !context.endpoints.empty();
  return IsTyped(app, kEndpoints) && !IsTyped(app, kContext);
}

absl::Status AddContext(CLI::App& app, CommandContext& context) {
  context.cluster_name = absl::StrJoin(context.endpoints, ",");
  if (IsOverruled(app, context)) {
    context.name.clear();
    return absl::OkStatus();
  }
  const absl::StatusOr<v1::Context> chosen = ReadContext(context.name);
  if (!chosen.ok()) return chosen.status();
  context.name = chosen->name();
  const auto add = [&](const char* flag, auto& value, auto said) {
    if (OriginOf(app, flag) == Origin::kContext) value = std::move(said);
  };
  add(kEndpoints, context.endpoints,
      std::vector<std::string>(chosen->endpoints().begin(), chosen->endpoints().end()));
  if (std::ranges::equal(context.endpoints, chosen->endpoints()))
    context.cluster_name = context.name;
  add(kTlsCa, context.tls.authority, chosen->tls_ca());
  add(kTlsCert, context.tls.certificate, chosen->tls_cert());
  add(kTlsKey, context.tls.key, chosen->tls_key());
  add(kTokenFile, context.tls.token, chosen->token_file());
  context.tenant = chosen->tenant();
  SetImpliedTenant(context.tenant);
  SetTenant(app, context.tenant, TenantSource::kContext);
  return absl::OkStatus();
}

}  // namespace

void AddConnectionFlags(CLI::App& app, CommandContext& context) {
  app.add_option(kContext, context.name,
                 "Context to use (see blixardctl context). Default: the current context")
      ->envname("BLIXARD_CONTEXT");
  app.add_option(kEndpoints, context.endpoints, "Comma-separated replica addresses, HOST:PORT")
      ->delimiter(',')
      ->transform([](const std::string& address) {
        return std::string(absl::StripAsciiWhitespace(address));
      })
      ->allow_extra_args(false)  // what comes next may be a name
      ->envname("BLIXARD_ENDPOINTS");
  app.add_option(kTlsCa, context.tls.authority,
                 "CA certificate (PEM) for verifying the replicas; enables TLS")
      ->envname("BLIXARD_TLS_CA");
  app.add_option(kTlsCert, context.tls.certificate, "Client certificate (PEM) for mutual TLS")
      ->envname("BLIXARD_TLS_CERT");
  app.add_option(kTlsKey, context.tls.key, "Private key (PEM) for --tls-cert")
      ->envname("BLIXARD_TLS_KEY");
  app.add_option(
         kTokenFile, context.tls.token,
         "File with a bearer token, an alternative to a client certificate; requires --tls-ca")
      ->envname("BLIXARD_TOKEN_FILE");
}

void WarnOfOverrides(const CLI::App& app, const std::string& current_context) {
  for (const CLI::Option* const option : app.get_options()) {
    const char* const value = std::getenv(option->get_envname().c_str());
    if (value == nullptr || *value == '\0') continue;
    if (option->check_name(kContext) && value == current_context) continue;
    PrintWarning(absl::StrCat(option->get_envname(), "=", value,
                              " overrides the current context; unset it, or pass --context"));
  }
}

void CompleteConnection(CLI::App& app, CommandContext& context) {
  if (AsksCluster(app)) {
    const absl::Status added = AddContext(app, context);
    if (!added.ok()) throw CLI::ValidationError(std::string(added.message()));
    if (context.endpoints.empty()) {
      throw CLI::ValidationError(
          "no endpoints configured: set --endpoints or BLIXARD_ENDPOINTS, or select a context with "
          "blixardctl context use");
    }
  }
  // A replica prefers a token to a certificate, so one of lower precedence must not be sent.
  if (OriginOf(app, kTlsCert) > OriginOf(app, kTokenFile)) context.tls.token.clear();
  const absl::Status valid = context.tls.Validate();
  if (valid.ok() && AsksCluster(app)) AddCallerTenant(app, context);
  if (valid.ok()) return;
  const std::string origin =
      context.name.empty() ? "" : absl::StrCat(" (context ", context.name, ")");
  throw CLI::ValidationError(absl::StrCat("--", valid.message(), origin));
}

}  // namespace blixard::rpc
