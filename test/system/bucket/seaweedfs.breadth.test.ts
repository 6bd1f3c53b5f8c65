// The S3 store against SeaweedFS.
import { testS3Contract } from "./s3-contract.ts";
import { sharedS3Server } from "./s3-servers.ts";

testS3Contract(sharedS3Server("seaweedfs"));
