// The schemas of the services that the control API and the event history use.

export { fenceRecordSchema } from "../../services/wire/fencer.ts";
export { eventSchema, requestOutcomeSchema, serviceRequestSchema } from "../../services/wire/requests.ts";
