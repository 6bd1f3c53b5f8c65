// Entry point of a `ringlet dev` node. Runs the normal CLI, and shuts down gracefully if the parent
// process exits.

process.once("disconnect", () => process.kill(process.pid, "SIGTERM"));

await import("../main.ts");
