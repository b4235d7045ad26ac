import com.sun.tools.attach.VirtualMachine;
import javax.management.ObjectName;
import javax.management.remote.*;

/** For each byte of input, prints how many requests the broker with the given process ID has received. */
class KafkaRequests {
    public static void main(String[] arguments) throws Exception {
        var address = VirtualMachine.attach(arguments[0]).startLocalManagementAgent();
        var broker = JMXConnectorFactory.connect(new JMXServiceURL(address)).getMBeanServerConnection();
        var meters = new ObjectName("kafka.network:type=RequestMetrics,name=RequestsPerSec,*");
        while (System.in.read() >= 0) {
            long requests = 0;
            for (var meter : broker.queryNames(meters, null)) {
                // These are also counted as Fetch.
                if (!meter.getKeyProperty("request").equals("FetchConsumer")) {
                    requests += (Long) broker.getAttribute(meter, "Count");
                }
            }
            System.out.println(requests);
        }
    }
}
