// The syntax of `systole constraint add`, by example, for help and usage errors.

export const FORMS: readonly (readonly [form: string, meaning: string])[] = [
  ["web with db", "web runs where db runs"],
  ["web apart-from db", "web never runs where db runs"],
  ["db before web", "db starts first, and stops last"],
  ["web prefers n1 100", "web runs on n1, unless a higher score outweighs 100"],
  ["web avoids n2 100", "web never starts on n2, unless other scores there add up to 100"],
  ["web last-resort-on n2", "web runs on n2 only while no other node can run it"],
  ["web never-on n3", "web never runs on n3"],
  ["web only-on n1 n2", "web runs on no other node, also if more nodes join"],
  ["web with promoted db", "web runs where db is promoted"],
  ["web with unpromoted db", "web runs on a replica of db that is fit to take over, or nowhere"],
  ["web with unpromoted db or promoted", "the same, but on the primary while there is no such replica"],
  ["web with db influence=false", "web follows db, and has no say in where db runs"],
  ["promoted db before web", "web starts after db is promoted"],
  ["db before web symmetrical=false", "db starts first; they stop in any order"],
  ["stop of web before stop of db", "web stops first, and starts last"],
  ["web never-on nodes where not_defined pingd", "web runs only on nodes that have this attribute"],
  ["web prefers nodes where site eq paris 50", "a score for each node that meets the condition"],
  ["web rule score=-INFINITY pingd lt 1", "a rule as pcs writes it; also role= and score-attribute="],
  ["web with-ticket paris", "web runs only while this cluster has the ticket paris"],
  ["web with-ticket paris fence", "without the ticket: fence its node, or demote, or freeze; the default is stop"],
];
