// `node --import systole/sdk/testing/register`: a test that imports a plugin's file gets the bundle that a cluster
// would run.

import { registerHooks } from "./conformance/hooks.ts";

registerHooks({ everyPlugin: true });
