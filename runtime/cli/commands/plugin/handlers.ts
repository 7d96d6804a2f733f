// Moved.

export * from "../../../client/plugins/catalogue.ts";
