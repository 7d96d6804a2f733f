// The plugin SDK: `import { defineResourceAgent, Type } from "systole/sdk"`. Most plugins need only the core
// names, which docs/reference/sdk.md lists first.

export type { Static, TSchema } from "typebox";
export {
  type Alert,
  type AlertSinkSpec,
  type AttributeAlert,
  type DroppedAlert,
  defineAlertSink,
  type FencingAlert,
  type NodeAlert,
  type NotDelivered,
  type NoticeSinkSpec,
  type ResourceAlert,
  type SinkSpec,
} from "./alert.ts";
export type { AlertFacts } from "./alert-facts.ts";
export { type ArbiterSpec, defineArbiter, type RegisterContent, type RegisterReplacement } from "./arbiter.ts";
export type {
  Attributes,
  BaseContext,
  Capabilities,
  Cipher,
  CloneInstance,
  Cluster,
  ClusterNode,
  Context,
  Daemon,
  DaemonOptions,
  DaemonState,
  DaemonStop,
  Fetch,
  FetchOptions,
  FetchResult,
  HostCrypto,
  Log,
  Placement,
  Processes,
  ProcessIdentity,
  ProcessQuery,
  Run,
  RunningInstance,
  RunOptions,
  RunResult,
  Schedule,
  SharedRecord,
  State,
  Udp,
  UdpGroup,
  UdpLocal,
  UdpSocket,
} from "./context.ts";
export type {
  Corosync,
  CorosyncEvent,
  CorosyncGroup,
  CorosyncNode,
  CorosyncProcess,
  CorosyncVotes,
} from "./corosync.ts";
export { defineDaemon } from "./daemon/define.ts";
export { checkTimeMs, type HealthProblem } from "./daemon/findings.ts";
export { type ExpectedResponse, urlHealth, urlProblem } from "./daemon/http.ts";
export { serviceChecks } from "./daemon/service-checks.ts";
export type {
  DaemonCommand,
  DaemonExchange,
  DaemonHealth,
  DaemonPermissions,
  DaemonSpec,
  StandardVerbs,
  Symptom,
} from "./daemon/spec.ts";
export {
  connectUdp,
  type DatagramContext,
  type UdpClient,
  type UdpRequest,
} from "./datagrams.ts";
export type * from "./dollar.ts";
export { AgentError, type AgentErrorCode, type AgentErrorOptions, isAgentError, OCF_EXIT_CODES } from "./errors.ts";
export type { FailoverCause, FailoverReport, WriteQuorum } from "./failover-report.ts";
export {
  defineFenceDevice,
  type FenceDeviceSpec,
  type FenceTarget,
  type FenceTraits,
  type MachineIdentity,
  type Power,
  powerOfAll,
  readOffTwice,
} from "./fence-device.ts";
export type * from "./files.ts";
export { basicAuthorization, retryWhileBusy } from "./http-client.ts";
export { matchesSchema, parseJson } from "./json.ts";
export {
  type AddressOwner,
  type AssignedAddress,
  isInSubnet,
  type Network,
  type NetworkInterface,
  type NewAddress,
  type Route,
  type RouteFailure,
} from "./network.ts";
export { Deprecated, Duration, Renamed, Secret, Signal, Words } from "./parameters.ts";
export type { PermissionFlag, PermissionKind, Permissions } from "./permissions.ts";
export { API_VERSION, type Plugin } from "./plugin.ts";
export { type Backoff, backoff, type PollOptions, pollUntil } from "./poll.ts";
export { checkAll, checkDaemon, checkFile, requireReady } from "./preflight.ts";
export type { NotReady, PreflightCause, PreflightResult } from "./preflight-result.ts";
export { LIMIT_NAMES, type ProcessLimits } from "./process-limits.ts";
export {
  exitsWithin,
  gracePeriodMs,
  inspectProcess,
  type ProcessContext,
  terminateProcess,
} from "./processes/control.ts";
export { adoptCopy, findCopies, isStoppableCopy, stopCopy } from "./processes/copies.ts";
export type { CopyCriteria, CopyOptions, DaemonCopy, ListenAddress, LiveProcess } from "./processes/types.ts";
export { quotedOutput } from "./quoted-output.ts";
export {
  type AgentTimeouts,
  type AnyResourceAgentSpec,
  defineResourceAgent,
  type Exclusive,
  type Notification,
  type OperatorAction,
  type PlannedStop,
  type ResourceAgentSpec,
  type ResourcePaths,
  type ResourceReport,
  type ResourceState,
  type ResourceTraits,
  type Switchover,
  type UnknownState,
} from "./resource-agent.ts";
export { shortestAddress } from "./standard/net/addresses.ts";
export type * from "./streams.ts";
export * from "./system-calls.ts";
export type { SystemdAccess, UnitCall } from "./systemd/access.ts";
export { checkUnit, unitProperty } from "./systemd/properties.ts";
export { SystemdUnit } from "./systemd/unit.ts";
export {
  defineTransport,
  type TransportConnection,
  type TransportContext,
  type TransportPeer,
  type TransportProvides,
  type TransportSink,
  type TransportSpec,
  type TransportView,
  type TransportViewSink,
} from "./transport.ts";
export { Type } from "./type.ts";
export type { Watch } from "./watch.ts";

/** The kinds of plugin. */
export type PluginKind = "resource-agent" | "fence-device" | "alert" | "arbiter" | "transport";
export type { Heartbeat, Notice, NoticeFacts, ProblemNotice } from "./notice.ts";
export { CLEARTEXT_URL, type UnsafeSetting } from "./unsafe-settings.ts";
