// Evaluates policy expressions. `Context` has the members of Microsoft's `context` that the policies use.
// A line of input is a URL query with the expression's number and the state of a call. A line of output is TYPE:VALUE.
using System;
using System.Collections.Generic;
using System.Linq;
using Newtonsoft.Json.Linq;
using Fields = System.Collections.Generic.Dictionary<string, string>;

class Named { public string Id; }
class Error { public string Reason; }

class Body {
  public string Text;

  public T As<T>(bool preserveContent = false) where T : JToken {
    // Not an exception, because the policy would catch it.
    if (!preserveContent || Text == "STREAM") {
      Console.Error.WriteLine("the policy consumes a body or holds back a stream");
      Environment.Exit(1);
    }
    return (T)JToken.Parse(Text);
  }
}

class Message {
  public IReadOnlyDictionary<string, string[]> Headers;
}
class Request : Message { public string IpAddress; }
class IResponse : Message { public int StatusCode; public Body Body; }

class Context {
  public Named Subscription, Api, Operation, Product;
  public Request Request;
  public IResponse Response;
  public Error LastError;
  public IReadOnlyDictionary<string, object> Variables;
}

static partial class Policy {
  static string GetValueOrDefault(this IReadOnlyDictionary<string, string[]> headers, string name, string missing) =>
      headers.ContainsKey(name) ? string.Join(",", headers[name]) : missing;

  static T GetValueOrDefault<T>(this IReadOnlyDictionary<string, object> variables, string name, T missing) =>
      variables.ContainsKey(name) ? (T)variables[name] : missing;

  static Fields Parse(string query) =>
      query.Split('&').Where(each => each != "").Select(each => each.Split('='))
          .ToDictionary(pair => Uri.UnescapeDataString(pair[0]), pair => Uri.UnescapeDataString(pair[1]));

  static Dictionary<string, string[]> HeadersOf(string query) =>
      Parse(query).ToDictionary(each => each.Key, each => new[] { each.Value }, StringComparer.OrdinalIgnoreCase);

  static object ValueOf(string typed) {
    string[] parts = typed.Split(new[] { ':' }, 2);
    if (parts[0] == "null") return null;
    if (parts[0] != "IResponse") return Convert.ChangeType(parts[1], Type.GetType("System." + parts[0]));
    Fields fields = Parse(parts[1]);
    return new IResponse {
      StatusCode = int.Parse(fields["status"]), Headers = HeadersOf(fields["headers"]), Body = new Body { Text = fields["body"] }
    };
  }

  static Named NamedOf(string id) => id == "" ? null : new Named { Id = id };

  static void Main() {
    for (string line; (line = Console.ReadLine()) != null;) {
      Fields call = Parse(line);
      object value = expressions[int.Parse(call["expression"])](new Context {
        Subscription = NamedOf(call["subscription"]), Api = NamedOf(call["api"]),
        Operation = NamedOf(call["operation"]), Product = NamedOf(call["product"]),
        Request = new Request { IpAddress = call["address"], Headers = HeadersOf("Content-Length=" + call["request_bytes"] + "&X-Team=" + call["team"]) },
        Response = (IResponse)ValueOf(call["response"]),
        LastError = call["error"] == "" ? null : new Error { Reason = call["error"] },
        Variables = Parse(call["variables"]).ToDictionary(each => each.Key, each => ValueOf(each.Value))
      });
      Console.WriteLine(value.GetType().Name + ":" + Uri.EscapeDataString(value.ToString()));
    }
  }
}
