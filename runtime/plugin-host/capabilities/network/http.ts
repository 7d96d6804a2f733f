// Re-exports the used parts of undici, so that it can be loaded lazily. It is by far the largest package in a node.

export { Agent, buildConnector, request } from "undici";
