// The parts of the test kit that `ottla run` and `ottla start --control` use.

export { type HttpServer, serveHttp } from '../env/real/http/server.ts'
export { Snapshot } from '../products/testing/cluster.ts'
export { type ContainerRequest, containerPlan } from '../products/testing/container/plan.ts'
export { ControlApi } from '../products/testing/control/control-api.ts'
export { clientProperties, firstLogin, securityProtocolOf } from '../products/testing/fixtures/client-access.ts'
export { type EnclosingRun, RUN_VARIABLE, type SharedCluster, sharedCluster } from '../products/testing/fixtures/enclosing-run.ts'
export { createListed } from '../products/testing/fixtures/listed-topics.ts'
export { NeedsEmbeddedCluster, type TestBed } from '../products/testing/fixtures/test-bed.ts'
export { externalAddress, openExternal } from '../products/testing/fixtures/with-kafka.ts'
export { configForTests, WorkerCluster } from '../products/testing/fixtures/worker-cluster.ts'
export { variablesFor } from '../products/testing/variables.ts'
