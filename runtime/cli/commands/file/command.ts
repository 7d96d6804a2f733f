// Defines the `systole file` commands.

import { commandGroup, nodeVerb, planVerb, readVerb, waitVerb } from "../../options.ts";

const handlers = () => import("./handlers.ts");

export const fileCommand = commandGroup("file", "manage the files that the cluster keeps on all nodes of a resource", [
  readVerb("list", "show the files that resources own", ["systole file list", "systole file list web"])
    .argument("[resource]", "only its files")
    .runs(handlers, "runList"),
  nodeVerb("get", "print a file as the cluster has it", ["systole file get web /etc/nginx/nginx.conf"])
    .argument("<resource>", "its id")
    .argument("<path>", "the file's path on the nodes")
    .runs(handlers, "runGet"),
  planVerb("set", "check files, put them on the nodes together, and wait until the service uses them", [
    "systole file set web /etc/nginx/nginx.conf",
    "systole file set web /etc/ssl/site.crt=new.crt /etc/ssl/site.key=new.key",
    "systole file set app /etc/app/app.env=app.env --private --owner app",
  ])
    .argument("<resource>", "its id")
    .argument("<files...>", "PATH=SOURCE, or only PATH to take the file that this machine has there")
    .option("--owner <user[:group]>", "their owner on the nodes")
    .option("--mode <mode>", "their mode, such as 0640")
    .option("--private", "treat their content as a secret; a private key always is one")
    .option("--force", "skip the agent's check")
    .runs(handlers, "runSet"),
  waitVerb("delete", "stop managing files; they stay on the disks", ["systole file delete web /etc/nginx/old.conf"])
    .argument("<resource>", "its id")
    .argument("<paths...>", "the files' paths on the nodes")
    .runs(handlers, "runDelete"),
]);
