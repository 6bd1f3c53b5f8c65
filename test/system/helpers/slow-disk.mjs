// Runs the built CLI on a disk whose syncs take 8 s while the file $SLOW_DISK_FILE exists, and do
// not end while the file $HUNG_DISK_FILE exists.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const { fdatasync } = fs;
fs.fdatasync = (file, done) => {
  if (fs.existsSync(process.env.HUNG_DISK_FILE ?? "")) {
    setTimeout(fs.fdatasync, 100, file, done);
    return;
  }
  const isSlow = fs.existsSync(process.env.SLOW_DISK_FILE ?? "");
  fdatasync(file, (error) => (isSlow ? setTimeout(done, 8000, error) : done(error)));
};
syncBuiltinESMExports();
await import("../../../dist/cli/main.js");
