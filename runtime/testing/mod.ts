// Cluster tests in virtual time, with your own plugins: `import { testCluster } from "systole/testing"`.

export { testCluster } from "./cluster.ts";
export { type BmcOptions, FakeBmc } from "./devices/bmc.ts";
export { FakeHttpSwitch } from "./devices/http-switch.ts";
export { type DeviceFaults, Outlets } from "./devices/outlets.ts";
export { FakePdu, type PduOptions, type PduUser } from "./devices/pdu.ts";
export { FakeRedfish, type RedfishOptions } from "./devices/redfish.ts";
export {
  type HttpDevice,
  type OriginDevice,
  type ServedDevice,
  type ServeOptions,
  type SocketDevice,
  serveHttp,
  serveTcp,
  serveUdp,
} from "./devices/serve.ts";
export { conformRealService, type RealServiceReport, type RealServiceSetup, testRealService } from "./real-service.ts";
export type {
  ClusterArbiter,
  ClusterSetup,
  ConfiguredCluster,
  Fencing,
  Recipient,
  Role,
  Service,
  SwitchoverOptions,
  TestCluster,
  Verb,
} from "./types.ts";
