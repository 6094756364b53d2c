// For the command line: the parts of the images' variables that it needs without the table of all settings.
export { isOfKubernetes } from '../../config/image/kubernetes.ts'
export { topicsToCreate } from '../../config/image/topic-list.ts'
