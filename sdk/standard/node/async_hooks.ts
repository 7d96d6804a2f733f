// `node:async_hooks` without the hooks, which would see the host's promises where a plugin shares its process.

import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";

export { AsyncLocalStorage, AsyncResource };
export default { AsyncLocalStorage, AsyncResource };
