// Runs `systole conform --real` of the release around this file, and sends its output. That command isolates the agent
// itself, and its isolation cannot be nested in another.

import { once } from "node:events";
import { conformRealService } from "systole/testing";

const [{ file, setup }] = await once(process, "message");

const output = await conformRealService(file, setup).then(
  (report) => ({ reports: [report] }),
  (error: unknown) => ({ error: { message: String(error) } }),
);
process.send?.(JSON.stringify(output), () => process.exit());
