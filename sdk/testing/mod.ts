// Conformance kits and fakes for plugin tests: `import { testResourceAgent, createFakeWorld } from
// "systole/sdk/testing"`.

export {
  type AlertSinkSetup,
  conformAlertSink,
  type ExampleAlerts,
  type ExampleNotices,
  exampleAlerts,
  exampleNotices,
  testAlertSink,
} from "./alert-sink-kit.ts";
export { type ArbiterSetup, conformArbiter, testArbiter } from "./arbiter-kit.ts";
export type { ResourceAgentSetup } from "./conformance/agent/harness.ts";
export type { TruthfulService } from "./conformance/agent/service.ts";
export type { DeviceReplies, FenceDeviceSetup, TruthfulWorld } from "./conformance/device/harness.ts";
export type { Finding, Rule } from "./conformance/finding.ts";
export { type ConformanceReport, findingsIn, type KitSetup, type Verdict } from "./conformance/report.ts";
export { createFakeCorosync, type FakeCorosync } from "./fake-corosync.ts";
export type { ReceivedRequest, ScriptedOrigin } from "./fake-http.ts";
export type { FakeInterface } from "./fake-interfaces.ts";
export { createFakeNetwork, type FakeNetwork } from "./fake-network.ts";
export type { ScriptedOutput } from "./fake-programs.ts";
export type { FakeRecord } from "./fake-record.ts";
export type { ScriptedNetwork, ScriptedServer } from "./fake-sockets.ts";
export {
  createFakeWorld,
  type FakeContext,
  type FakeProcess,
  type FakeWorld,
  type FakeWorldOptions,
  type ScriptedFetch,
  type ScriptedRun,
} from "./fakes.ts";
export { conformFenceDevice, testFenceDevice } from "./fence-device-kit.ts";
export { conformResourceAgent, exampleNotification, testResourceAgent } from "./resource-agent-kit.ts";
export {
  conformTransport,
  type TransportDaemons,
  type TransportSetup,
  testTransport,
} from "./transport-kit.ts";
