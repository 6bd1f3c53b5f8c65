// Entry point of a `ringlet dev` node. Runs the normal CLI, and shuts down gracefully if the parent
// process exits.

process.once("disconnect", () => process.kill(process.pid, "SIGTERM"));
// The listener must not keep a node alive that has failed to start.
process.channel?.unref();

await import("../main.ts");
