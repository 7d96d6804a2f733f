// Entry point for redacting secrets, and for listing the plugins that a CIB uses. It loads no schemas.

export { Redactor, redact } from "./catalogue/redact.ts";
export { resourcesOf, usedPlugins } from "./catalogue/used.ts";
