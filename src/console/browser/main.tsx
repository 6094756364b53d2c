// The console's browser program.
import { render } from 'preact'

render(<h1>Ottla</h1>, document.getElementById('console')!)
