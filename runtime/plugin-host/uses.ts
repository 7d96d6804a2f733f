// Entry point for listing the resources, devices and alerts that use a plugin, with their parameters.

export { configuredUses, type Use } from "./trust/parameter-fit.ts";
