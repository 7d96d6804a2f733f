// Moved.

export { PERMISSION_MEANINGS } from "./format-review.ts";
