package shim;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import scala.Option;

/** A stand-in for the authorizer, by which tests set up ACLs and wait for them. It authorizes nothing. */
record AclView(OttlaNode node) {
    /** An ACL in Ottla's metadata. */
    record Acl(byte resourceType, String resourceName, byte patternType, String principal, String host, byte operation,
        byte permissionType) {

        static Acl of(AclBinding binding) {
            ResourcePattern pattern = binding.pattern();
            AccessControlEntry entry = binding.entry();
            return new Acl(pattern.resourceType().code(), pattern.name(), pattern.patternType().code(),
                entry.principal(), entry.host(), entry.operation().code(), entry.permissionType().code());
        }

        AclBinding binding() {
            return new AclBinding(new ResourcePattern(ResourceType.fromCode(resourceType), resourceName, PatternType.fromCode(patternType)),
                new AccessControlEntry(principal, host, AclOperation.fromCode(operation), AclPermissionType.fromCode(permissionType)));
        }
    }

    Option<Plugin<Authorizer>> plugin() {
        if (node.config().getString("authorizer.class.name").isEmpty()) {
            return Option.empty();
        }
        StandIn authorizer = new StandIn()
            .on("acls", args -> matching((AclBindingFilter) args[0]))
            .on("createAcls", args -> ((List<?>) args[1]).stream().map(binding -> create((AclBinding) binding)).toList())
            .on("deleteAcls", args -> ((List<?>) args[1]).stream().map(filter -> delete((AclBindingFilter) filter)).toList());
        return Option.apply(Plugin.wrapInstance(authorizer.as(Authorizer.class), null, "authorizer.class.name"));
    }

    private List<AclBinding> matching(AclBindingFilter filter) {
        return Stream.of(Main.JSON.convertValue(node.ask("acls"), Acl[].class)).map(Acl::binding).filter(filter::matches).toList();
    }

    private CompletableFuture<AclCreateResult> create(AclBinding binding) {
        broker().ask("createAcl", Acl.of(binding));
        return CompletableFuture.completedFuture(AclCreateResult.SUCCESS);
    }

    private CompletableFuture<AclDeleteResult> delete(AclBindingFilter filter) {
        List<AclBinding> found = matching(filter);
        found.forEach(binding -> broker().ask("deleteAcl", Acl.of(binding)));
        return CompletableFuture.completedFuture(
            new AclDeleteResult(found.stream().map(AclDeleteResult.AclBindingDeleteResult::new).toList()));
    }

    private OttlaNode broker() {
        return Servers.clusterOf(node).filter(each -> each.isBroker() && each.runs()).findAny()
            .orElseThrow(() -> Results.needs("the controller's authorizer before a broker runs"));
    }
}
