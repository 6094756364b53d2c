// The reporter of `npm test`. It prints failures and the totals. Unlike Vitest's `minimal`, it also shows the progress on a terminal.
import { DefaultReporter, type TestModule } from 'vitest/node'

export default class ShortReporter extends DefaultReporter {
  protected override printTestModule(module: TestModule): void {
    if (module.state() === 'failed') super.printTestModule(module)
  }
}
