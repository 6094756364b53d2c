package shim;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.HashMap;
import java.util.Map;
import org.mockito.MockMakers;
import org.mockito.Mockito;

/** Takes the place of an object in Kafka's server. A call of a method that it does not have fails the test. */
final class StandIn {
    interface Call {
        Object with(Object[] args) throws Exception;
    }

    interface Action {
        void run() throws Exception;
    }

    private final Map<String, Call> calls = new HashMap<>();

    /** If the call returns a StandIn, the caller gets it as the return type of the method. */
    StandIn on(String method, Call call) {
        calls.put(method, call);
        return this;
    }

    StandIn does(String method, Action action) {
        return on(method, args -> {
            action.run();
            return null;
        });
    }

    <T> T as(Class<T> type) {
        String maker = Modifier.isFinal(type.getModifiers()) ? MockMakers.INLINE : MockMakers.SUBCLASS;
        return Mockito.mock(type, Mockito.withSettings().mockMaker(maker).stubOnly().defaultAnswer(invocation -> {
            Method method = invocation.getMethod();
            if (method.getName().contains("$default$")) {
                return invocation.callRealMethod();
            }
            return "toString".equals(method.getName()) ? type.getSimpleName() : call(method, invocation.getArguments());
        }));
    }

    Object call(Method method, Object[] args) throws Exception {
        Call call = calls.get(method.getName());
        if (call == null) {
            throw Results.needs(method.getDeclaringClass().getSimpleName() + "." + method.getName());
        }
        Object result = call.with(args);
        return result instanceof StandIn part ? part.as(method.getReturnType()) : result;
    }
}
