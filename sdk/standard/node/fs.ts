// `node:fs`. Its default export is a copy of the named ones, because libraries assign to it.

import * as members from "../files/callbacks.ts";

export * from "../files/callbacks.ts";
// Unlike a spread, this is left out of a bundle that does not use it.
export default /* @__PURE__ */ Object.assign({}, members);
