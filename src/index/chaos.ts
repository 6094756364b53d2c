// The parts of the test kit that `ottla chaos` uses.

export { holdProcess } from '../env/real/hold.ts'
export { type HttpServer, serveHttp } from '../env/real/http/server.ts'
export { realNetworkEnv } from '../env/real/network-env.ts'
export { picture } from '../products/chaos/cluster-run/picture.ts'
export { type LoggedLead, reportLines } from '../products/chaos/cluster-run/record.ts'
export { recordingOf } from '../products/chaos/cluster-run/recording.ts'
export { ClusterRun } from '../products/chaos/cluster-run/run.ts'
export { type ClusterLayout, chaosSchedule, layoutFor } from '../products/chaos/cluster-run/schedule.ts'
export { removeTraces, type Traces } from '../products/chaos/cluster-run/traces.ts'
export { recordingPage } from '../products/chaos/report/recording-page.ts'
export { type Cluster, Snapshot, startCluster } from '../products/testing/cluster.ts'
export { type DoorFault, FAULTS, type Fault, wordIn } from '../products/testing/faults/table.ts'
