// A plugin of typedoc. An interface of options gets its fields from a table (src/util/input/options.ts), and the reference shows them as
// the interface's own.
import { Converter } from 'typedoc'

export function load(application) {
  application.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const reflection of Object.values(project.reflections)) {
      const extended = reflection.extendedTypes?.filter(({ name }) => name !== 'Given')
      if (extended !== undefined) reflection.extendedTypes = extended.length === 0 ? undefined : extended
      if (/^(Given|Values)\./.test(reflection.inheritedFrom?.name ?? '')) reflection.inheritedFrom = undefined
    }
  })
}
