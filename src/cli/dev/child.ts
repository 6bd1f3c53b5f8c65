// Entry point of a `ringlet dev` node. Runs the normal CLI, and shuts down gracefully if the parent
// process exits.

process.once("disconnect", () => process.kill(process.pid, "SIGTERM"));
// With a "disconnect" listener, the IPC channel would keep the process alive after a failed start.
process.channel?.unref();

await import("../main.ts");
