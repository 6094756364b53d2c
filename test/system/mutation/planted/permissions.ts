import type { Mutant } from '../mutants.ts'

export const PERMISSION_MUTANTS: readonly Mutant[] = [
  {
    name: 'a fetch request needs no permission for its topics',
    file: 'src/broker/fetch/read-partitions.ts',
    text: "  if (!context.may('READ', 'TOPIC', found?.name ?? topic)) return TOPIC_AUTHORIZATION_FAILED\n",
    replacement: '',
    caughtBy: 'test/broker/authorization.test.ts',
  },
  {
    name: 'a refused deletion tells the topic name that belongs to an id',
    file: 'src/broker/api/20-delete-topics.ts',
    text: 'name: mayDescribe ? known : name',
    replacement: 'name: known',
    caughtBy: 'test/broker/authorization.test.ts',
  },
]
